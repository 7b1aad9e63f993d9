# Restarts the nodes of a cluster, one machine after the other. Each machine first gets a
# maintenance, so the cluster moves its primaries away, and says when it can do without it.
#
#   EMBER_TOKEN=$(cat token) ansible-playbook -i inventory rolling-restart.yml
#
# The machines are the group `ember`. deploy/docs/upgrades.md explains the variables.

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
    # An attempt takes up to 5 s: the node holds it for 4 s, and 1 s passes before the next.
    attempts: "{{ (ember_timeout | default(900) | int / 5) | round(0, 'ceil') | int }}"
    # -1 is a node that does not answer.
    transient: [-1, 429, 503, 504]

  module_defaults:
    ansible.builtin.uri:
      headers: "{{ {'Authorization': 'Bearer ' + token} if token else {} }}"
      ca_path: "{{ ember_ca_file | default(omit) }}"

  tasks:
    # Two runs with one owner would share a maintenance, and the first restart would end it.
    - name: Choose the owner
      ansible.builtin.set_fact:
        owner: "{{ ember_owner | default('ansible-' ~ (1000000000 | random)) }}"

    - name: Get the permission to stop
      block:
        # The same owner and nodes give the same maintenance, so a repeat keeps its turn.
        - name: Ask for a maintenance, and wait for its grant
          delegate_to: localhost
          ansible.builtin.uri:
            method: POST
            url: "{{ maintenances }}?wait=4s{{ override }}"
            body_format: json
            body:
              nodes: "{{ [node_host] | product(node_ports) | map('join', ':') | list }}"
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
        # Otherwise it would be granted later, and keep others waiting.
        - name: Withdraw the request
          delegate_to: localhost
          ansible.builtin.uri:
            method: DELETE
            url: "{{ maintenances }}/{{ maintenance.json.id }}"
          when: maintenance.status == 202

        - name: Say why nothing was restarted
          ansible.builtin.fail:
            msg: "No maintenance was granted: {{ maintenance.json | default(maintenance.msg) }}"

    # The grant may be that of an earlier run, with little time left.
    - name: Renew the maintenance
      delegate_to: localhost
      ansible.builtin.uri:
        method: POST
        url: "{{ maintenances }}/{{ maintenance.json.id }}/renew"
      register: renewal
      until: renewal.status not in transient
      retries: "{{ attempts }}"
      delay: 1

    # If this fails, the maintenance stays until it expires.
    - name: Restart the nodes
      become: true
      ansible.builtin.command:
        cmd: "{{ ember_restart_command | default('systemctl restart ' + units) }}"
      vars:
        units: "{{ ['ember'] | product(node_ports) | map('join', '@') | join(' ') }}"
      changed_when: true

    # The cluster ends it when the nodes run as new processes, and have all data again.
    - name: Wait for the end of the maintenance
      delegate_to: localhost
      ansible.builtin.uri:
        url: "{{ maintenances }}/{{ maintenance.json.id }}"
      register: result
      until: result.status not in transient and result.json.state | default('') != 'granted'
      retries: "{{ ember_timeout | default(900) | int }}"
      delay: 1
      failed_when: result.json.state | default('') != 'ended'
