"""Stands in for the kubelets, the volume provisioner and the DNS of a Kubernetes cluster.

    kubelet.py FOLDER

It runs the pods that the real controllers have made, with their command, environment, user, volumes
and probes, each in namespaces of its own. `kubernetes` starts it. FOLDER has:

    image/              the root directory of all containers
    hosts               is /etc/hosts everywhere, and gets the names of Services and pods
    pods/NAME.log       the output of a pod
    pods/NAME.exec      runs a command in it, as `kubectl exec` does
"""

import base64
import json
import os
import pathlib
import re
import shlex
import ssl
import subprocess
import sys
import threading
import time
import urllib.error
import urllib.request

FOLDER = pathlib.Path(sys.argv[1])
# Names follow the pods so many seconds late, as behind a cache.
DNS_DELAY = 3
# Like the real kubelet, it checks no certificate in probes.
HTTP = urllib.request.build_opener(
    urllib.request.ProxyHandler({}),
    urllib.request.HTTPSHandler(context=ssl._create_unverified_context()))


def api(path, method="GET", body=None):
    """None if the object is gone, or was changed meanwhile."""
    kind = "strategic-merge-patch+json" if method == "PATCH" else "json"
    request = urllib.request.Request(
        "https://127.0.0.1:6443" + path, body and json.dumps(body).encode(), method=method,
        headers={"Authorization": "Bearer admin", "Content-Type": "application/" + kind})
    try:
        return json.load(HTTP.open(request))
    except urllib.error.HTTPError as error:
        if error.code not in (404, 409):
            raise RuntimeError(error.read()) from error
        return None


def bash(script):
    subprocess.run(["bash", "-ec", script], check=True)


def now():
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())


class Addresses:
    """A pod never gets its last address again. It gets the lowest, so often that of another pod."""

    def __init__(self):
        self.lock, self.used, self.last = threading.Lock(), set(), {}

    def take(self, name):
        with self.lock:
            number = min(set(range(1, 250)) - self.used - {self.last.get(name)})
            self.used.add(number)
            self.last[name] = number
            return number

    def release(self, number):
        with self.lock:
            self.used.remove(number)


ADDRESSES = Addresses()


class Pod:
    def __init__(self, manifest):
        self.metadata, self.spec = manifest["metadata"], manifest["spec"]
        (self.container,) = self.spec["containers"]
        self.name = self.metadata["name"]
        self.namespace = f"/api/v1/namespaces/{self.metadata['namespace']}"
        self.path = f"{self.namespace}/pods/{self.name}"
        self.deleted = threading.Event()
        self.process, self.starts = None, 0

    def run(self):
        number = ADDRESSES.take(self.name)
        self.address, self.host = f"10.0.0.{number}", f"pod{number}"
        # A new MAC address would leave the other pods with stale neighbour entries.
        bash(f"add_host {self.host} {self.address}\n"
             f"ip -n {self.host} link set eth0 address 02:00:00:00:00:{number:02x}")
        while not self.deleted.is_set():
            self.start()
            self.probe()
            self.stop()
            if self.spec["restartPolicy"] == "Never":
                self.report(False, "Failed" if self.process.returncode else "Succeeded")
                self.deleted.wait()
            self.deleted.wait(2)
        bash(f"ip link delete {self.host}; ip netns delete {self.host}")
        ADDRESSES.release(number)
        api(self.path, "DELETE",
            {"gracePeriodSeconds": 0, "preconditions": {"uid": self.metadata["uid"]}})

    def environment(self):
        fields = {"metadata.name": self.name, "spec.nodeName": self.spec["nodeName"]}
        for key, value in self.metadata["labels"].items():
            fields[f"metadata.labels['{key}']"] = value
        found = {"PATH": "/usr/local/bin:/usr/bin:/bin", "HOME": "/var/lib/ember"}
        for variable in self.container["env"]:
            if "valueFrom" in variable:
                value = fields.get(variable["valueFrom"]["fieldRef"]["fieldPath"], "")
            else:
                value = re.sub(r"\$\((\w+)\)", lambda match: found.get(match[1], match[0]),
                               variable.get("value", ""))
            found[variable["name"]] = value
        return found

    def volume(self, name):
        """The directory of a volume. As in Kubernetes, root owns it and `fsGroup` is its group."""
        (volume,) = [volume for volume in self.spec["volumes"] if volume["name"] == name]
        owner, files = f"{self.metadata['uid']}-{name}", {}
        if claim := volume.get("persistentVolumeClaim"):
            claim = api(f"{self.namespace}/persistentvolumeclaims/{claim['claimName']}")
            owner = claim["spec"]["volumeName"]
        elif secret := volume.get("secret"):
            files = api(f"{self.namespace}/secrets/{secret['secretName']}")["data"]
        directory = FOLDER / "volumes" / owner
        directory.mkdir(parents=True, exist_ok=True)
        os.chown(directory, 0, self.spec["securityContext"]["fsGroup"])
        directory.chmod(0o2775)
        if claim:
            (directory / "lost+found").mkdir(mode=0o700, exist_ok=True)
        for key, content in files.items():
            (directory / key).write_bytes(base64.b64decode(content))
            (directory / key).chmod(secret["defaultMode"] | 0o440)
        return directory

    def start(self):
        ids, root = self.spec["securityContext"], FOLDER / "image"
        as_user = shlex.join(
            ["setpriv", f"--reuid={ids['runAsUser']}", f"--regid={ids['runAsGroup']}",
             f"--groups={ids['fsGroup']}", "--no-new-privs", "--bounding-set=-all", "env", "-i"]
            + [f"{name}={value}" for name, value in self.environment().items()])
        script = [f"mount -t proc proc {root}/proc"]
        for mount in self.container["volumeMounts"]:
            script.append(f"mount -o bind,{'ro' if mount.get('readOnly') else 'rw'} "
                          f"{self.volume(mount['name'])} {root}{mount['mountPath']}")
        script.append(f"exec chroot {root} {as_user} {shlex.join(self.container['command'])}")
        with open(FOLDER / f"pods/{self.name}.log", "a") as log:
            self.process = subprocess.Popen(
                ["nsenter", f"--net=/run/netns/{self.host}", "unshare", "--mount", "--pid",
                 "--kill-child", "bash", "-ec", "\n".join(script)],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        self.starts += 1
        (FOLDER / f"pods/{self.name}.exec").write_text(
            f"exec nsenter --target $(pgrep --parent {self.process.pid}) --net --mount --pid "
            f'--root --wd {as_user} "$@"\n')
        self.report(False)

    def passes(self, probe):
        request = probe["httpGet"]
        (port,) = [port["containerPort"] for port in self.container["ports"]
                   if port["name"] == request["port"]]
        url = f"{request['scheme'].lower()}://{self.address}:{port}{request['path']}"
        try:
            return HTTP.open(url, timeout=probe["timeoutSeconds"]).status == 200
        except OSError:
            return False

    def probe(self):
        """Returns when the container has ended, or must end."""
        active = {"startupProbe"} & self.container.keys()
        failures, due, is_ready = {}, {}, False
        while self.process.poll() is None and not self.deleted.wait(0.2):
            for kind in [kind for kind in active if due.get(kind, 0) <= time.monotonic()]:
                probe = self.container[kind]
                due[kind] = time.monotonic() + probe["periodSeconds"]
                failures[kind] = 0 if self.passes(probe) else failures.get(kind, 0) + 1
                has_passed = failures[kind] == 0
                has_failed = failures[kind] >= probe["failureThreshold"]
                if kind == "readinessProbe":
                    if has_failed if is_ready else has_passed:
                        is_ready = has_passed
                        self.report(is_ready)
                elif has_failed:
                    return
                elif has_passed:
                    active = {"livenessProbe", "readinessProbe"}

    def execute(self, command):
        with open(FOLDER / f"pods/{self.name}.log", "a") as log:
            subprocess.run(["bash", FOLDER / f"pods/{self.name}.exec", *command], check=False,
                           stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def stop(self):
        """`preStop` counts against the grace period, and its failure changes nothing."""
        deadline = time.monotonic() + self.spec["terminationGracePeriodSeconds"]
        if self.process.poll() is None:
            if lifecycle := self.container.get("lifecycle"):
                self.execute(lifecycle["preStop"]["exec"]["command"])
            subprocess.run(["pkill", "-TERM", "--parent", str(self.process.pid)], check=False)
        try:
            self.process.wait(max(2, deadline - time.monotonic()))
        except subprocess.TimeoutExpired:
            self.process.kill()
        self.report(False)

    def report(self, is_ready, phase="Running"):
        api(self.path + "/status", "PATCH", {"status": {
            "phase": phase, "podIP": self.address, "podIPs": [{"ip": self.address}],
            "conditions": [{"type": "Ready", "status": str(is_ready), "lastTransitionTime": now()}],
            "containerStatuses": [{
                "name": self.container["name"], "image": self.container["image"], "imageID": "",
                "ready": is_ready, "restartCount": self.starts - 1,
                "state": {"running": {"startedAt": now()}}}]}})


def provision():
    for claim in api("/api/v1/persistentvolumeclaims")["items"]:
        if claim["status"]["phase"] == "Pending":
            reference = {key: claim["metadata"][key] for key in ("namespace", "name", "uid")}
            api("/api/v1/persistentvolumes", "POST", {
                "metadata": {"name": reference["uid"]},
                "spec": {"capacity": claim["spec"]["resources"]["requests"], "claimRef": reference,
                         "accessModes": claim["spec"]["accessModes"], "hostPath": {"path": "/v"}}})


def hosts():
    """A Service has the addresses of its ready pods, because there is no kube-proxy."""
    lines = ["127.0.0.1 localhost"]
    for found in api("/apis/discovery.k8s.io/v1/endpointslices")["items"]:
        service = found["metadata"]["labels"]["kubernetes.io/service-name"]
        service += f".{found['metadata']['namespace']}.svc.cluster.local"
        for endpoint in found["endpoints"] or []:
            if endpoint["conditions"]["ready"]:
                name = f"{endpoint['hostname']}.{service}" if "hostname" in endpoint else service
                lines.append(f"{endpoint['addresses'][0]} {name}")
    return "\n".join(lines).ljust(4095) + "\n"


def main():
    pods, names = {}, []
    while True:
        provision()
        for manifest in api("/api/v1/pods")["items"]:
            uid = manifest["metadata"]["uid"]
            if uid not in pods and "nodeName" in manifest["spec"]:
                pods[uid] = Pod(manifest)
                threading.Thread(target=pods[uid].run, daemon=True).start()
            if uid in pods and "deletionTimestamp" in manifest["metadata"]:
                pods[uid].deleted.set()
        names = (names + [hosts()])[-DNS_DELAY - 1:]
        # The file is mounted and always read, so one write of a fixed size replaces it in place.
        with open(FOLDER / "hosts", "r+") as file:
            file.write(names[0])
        time.sleep(1)


main()
