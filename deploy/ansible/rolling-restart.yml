# Restarts the nodes of a cluster, one machine at a time. The playbook first requests a maintenance
# window for each machine. The cluster moves primaries off the machine, and grants the window when
# the machine can safely stop.
#
#   EMBER_TOKEN=$(cat token) ansible-playbook -i inventory rolling-restart.yml
#
# Runs on the inventory group `ember`. deploy/docs/upgrades.md explains the variables.

- name: Restart an ember-cluster
  hosts: ember
  gather_facts: false
  serial: 1
  any_errors_fatal: true

  vars:
    node_host: "{{ ember_host | default(inventory_hostname) }}"
    node_ports: "{{ ember_ports | default([6379]) }}"
    scheme: "{{ 'https' if ember_ca_file is defined else 'http' }}"
    own_api: "{{ scheme }}://{{ node_host }}:{{ node_ports[0] | int + 1000 }}"
    maintenances: "{{ ember_api | default(own_api) }}/v1/maintenance_windows"
    token: "{{ ember_token | default(lookup('ansible.builtin.env', 'EMBER_TOKEN')) }}"
    # Each attempt takes up to 5 s: a long poll of 4 s, and a delay of 1 s.
    attempts: "{{ (ember_timeout | default(900) | int / 5) | round(0, 'ceil') | int }}"
    # The status -1 means that the node did not respond.
    transient: [-1, 429, 503, 504]

  module_defaults:
    ansible.builtin.uri:
      headers: "{{ {'Authorization': 'Bearer ' + token} if token else {} }}"
      ca_path: "{{ ember_ca_file | default(omit) }}"

  tasks:
    # Two runs with the same owner would share a maintenance window, and the first restart would end
    # it.
    - name: Choose the owner of the maintenance window
      ansible.builtin.set_fact:
        owner: "{{ ember_owner | default('ansible-' ~ (1000000000 | random)) }}"

    - name: Get permission to stop the nodes
      block:
        # A retry with the same owner and nodes keeps its place in the queue.
        - name: Request a maintenance window and wait until it is granted
          delegate_to: localhost
          ansible.builtin.uri:
            method: POST
            url: "{{ maintenances }}?wait=4s{{ override }}"
            body_format: json
            body:
              node_ids: "{{ [node_host] | product(node_ports) | map('join', ':') | list }}"
              owner: "{{ owner }}"
              ttl_ms: "{{ (ember_timeout | default(900) | int + 60) * 1000 }}"
            status_code: [201]
          vars:
            override: "{{ '&override=' + ember_override if ember_override is defined else '' }}"
          register: maintenance
          until: maintenance.status not in [202] + transient
          retries: "{{ attempts }}"
          delay: 1
      rescue:
        # Otherwise the window would be granted later, and block other requests.
        - name: Withdraw the request
          delegate_to: localhost
          ansible.builtin.uri:
            method: DELETE
            url: "{{ maintenances }}/{{ maintenance.json.id }}"
          when: maintenance.status == 202

        - name: Report why nothing was restarted
          ansible.builtin.fail:
            msg: >-
              No maintenance window was granted: {{ maintenance.json | default(maintenance.msg) }}

    # The window may have been granted to an earlier run, and be about to expire.
    - name: Renew the maintenance window
      delegate_to: localhost
      ansible.builtin.uri:
        method: POST
        url: "{{ maintenances }}/{{ maintenance.json.id }}/renew"
      register: renewal
      until: renewal.status not in transient
      retries: "{{ attempts }}"
      delay: 1

    # If the restart fails, the maintenance window stays open until it expires.
    - name: Restart the nodes
      become: true
      ansible.builtin.command:
        cmd: "{{ ember_restart_command | default('systemctl restart ' + units) }}"
      vars:
        units: "{{ ['ember'] | product(node_ports) | map('join', '@') | join(' ') }}"
      changed_when: true

    # The cluster ends the window when the nodes have restarted and are in sync again.
    - name: Wait for the maintenance window to end
      delegate_to: localhost
      ansible.builtin.uri:
        url: "{{ maintenances }}/{{ maintenance.json.id }}"
      register: result
      until: result.status not in transient and result.json.state | default('') != 'granted'
      retries: "{{ ember_timeout | default(900) | int }}"
      delay: 1
      failed_when: result.json.state | default('') != 'ended'

    # Raising the level ends the possibility of a rollback, so that is left to the operator.
    - name: Check the feature level after the last machine
      when: inventory_hostname == ansible_play_hosts_all | last
      delegate_to: localhost
      ansible.builtin.uri:
        url: "{{ ember_api | default(own_api) }}/v1/cluster/feature_level"
      register: level
      failed_when: false

    - name: Show how to finish an upgrade
      when: level.json.next_level | default(none) is not none and not level.json.held_back_by
      ansible.builtin.debug:
        msg: >-
          All nodes now support feature level {{ level.json.next_level }}. When you are sure that
          you will not roll back, raise the level with 'emberctl upgrade finalize'.
