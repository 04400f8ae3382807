"""Each package is installed on a clean system, as docs/start/install.md says, and decides."""

import json
import re
import shutil
from collections.abc import Callable
from pathlib import Path

import pytest
from commands import FIXTURES, PACKAGES, ROOT, package, run
from conftest import Timed
from containers import Container, Image, Mount, Network, volume
from system import System

STATE = "/var/lib/quorum-gate"
CONFIG = "/etc/quorum-gate/node.yaml"
DATA_KEY = "/etc/quorum-gate/data.key"
ADMIN = f"export QGATE_API_KEY=$(cat {STATE}/admin.key); qgate health --ready --wait 120s >&2"
SUBMIT = "qgate intent submit /mnt/fixtures/bulk-overwrite.json --output json"
# As a node that was just created needs it.
FIRST_SUBMIT = f"""{ADMIN}
    qgate policy apply /mnt/fixtures >&2
    qgate agent register first --output json | grep -o 'gate_sk_[0-9a-f]*' >{STATE}/agent.key
    QGATE_API_KEY=$(cat {STATE}/agent.key) {SUBMIT}"""


def held(answer: str) -> str:
    intent = json.loads(answer)
    assert intent["status"] == "pending_approval"
    return str(intent["intentId"])


def verify_audit_log(sh: Callable[[str], str], prelude: str) -> None:
    said = sh(f"""{prelude}
        qgate audit keys --out keys.txt >&2 && qgate audit export --out audit.txt >&2
        qgate-verify audit.txt --keys keys.txt""")
    assert said.startswith("ok: ")


def verify_schemas(system: System, directory: str) -> None:
    expected = {path.name for path in (ROOT / "schemas").iterdir()}
    assert set(system.sh(f"ls {directory}").split()) == expected


def run_as_user(system: System, programs: str, policies: str) -> str:
    """Starts `qgate dev` without privileges; returns the lines with which a shell reaches it."""
    system.sh(f"""install -d -o nobody /srv/gate
        systemd-run --uid=nobody --working-directory=/srv/gate --unit=dev \
            {programs}/qgate dev --policies {policies}
        until [ -s /srv/gate/.qgate/dev/env ]; do systemctl -q is-active dev; sleep 0.1; done""")
    return f"cd /srv/gate; . .qgate/dev/env; PATH={programs}:$PATH"


def test_checksums_cover_every_package() -> None:
    assert run("sha256sum", "--check", "SHA256SUMS", cwd=PACKAGES).count(": OK") == 4


def test_debian_package_from_installation_to_purge(system: System, timed: Timed) -> None:
    install = f"apt-get install -y /mnt/packages/{package('*.deb').name}"
    process = "systemctl show --value --property=MainPID quorum-gate"
    with timed("deb"):
        system.sh(install)
        assert not system.succeeds("systemctl is-active quorum-gate")
        assert not system.succeeds("systemctl is-enabled quorum-gate")
        system.sh("systemctl enable --now quorum-gate")
        intent = held(system.sh(FIRST_SUBMIT))
    first = system.sh(process)
    assert system.sh(f"stat -c %U /proc/{first}") == "quorum-gate"
    assert system.sh(f"stat -c '%U:%G %a' /etc/quorum-gate {STATE}").splitlines() == [
        "root:quorum-gate 750",
        "quorum-gate:quorum-gate 700",
    ]
    assert system.sh(f"stat -c '%U:%G %a' {DATA_KEY}") == "root:quorum-gate 640"
    system.sh(f"{ADMIN}; qgate cluster backup")
    assert not system.succeeds(f"grep -RqFf {DATA_KEY} {STATE}")
    recover = f"umask 077; qgate cluster recover-admin --config {CONFIG} --by Ada --output json"
    recovered = json.loads(system.sh(recover))["api_key"]
    system.sh(f"QGATE_API_KEY={recovered} qgate agent register second")
    assert "gate_sk_" not in system.sh("journalctl --unit quorum-gate")
    verify_audit_log(system.sh, f"cd /srv; {ADMIN}")
    verify_schemas(system, "/usr/share/quorum-gate/schemas")
    depends = system.sh("dpkg-query --show --showformat='${Depends}' quorum-gate")
    assert "libc6 (>= " in depends and "libstdc++6 (>= " in depends

    # An upgrade keeps the configuration, and leaves the restart to the operator.
    system.sh("echo '# changed' >>/etc/quorum-gate/node.yaml")
    assert "restart one node at a time" in system.sh(f"{install} --reinstall")
    assert system.sh(process) == first
    system.sh("grep changed /etc/quorum-gate/node.yaml; systemctl is-enabled quorum-gate")
    system.sh(f"systemctl restart quorum-gate; {ADMIN}; qgate intent show {intent}")

    system.sh("apt-get remove -y quorum-gate; grep changed /etc/quorum-gate/node.yaml")
    assert system.sh(process) == "0"
    assert "are kept" in system.sh("apt-get purge -y quorum-gate")
    left = system.sh("find /etc /usr -path '*quorum-gate*' -o -name 'qgate*'")
    assert left.splitlines() == ["/etc/quorum-gate", DATA_KEY]
    system.sh(f"{install}; systemctl start quorum-gate; {ADMIN}; qgate intent show {intent}")


@pytest.mark.parametrize("is_edited", [False, True])
def test_debian_upgrade_keeps_a_key_next_to_the_data(system: System, is_edited: bool) -> None:
    new = f"/mnt/packages/{package('*.deb').name}"
    # In released packages, the configuration is a conffile, and the node creates its key.
    system.sh(f"""cd /srv; dpkg-deb --raw-extract {new} old
        sed 's,{DATA_KEY},{STATE}/data.key,' old/usr/share/quorum-gate/node.yaml >old{CONFIG}
        echo {CONFIG} >old/DEBIAN/conffiles
        sed -i 's/^Version: .*/Version: 0.0.1/' old/DEBIAN/control
        dpkg-deb -Znone --build old old.deb; rm -r old
        apt-get install -y ./old.deb; rm old.deb
        systemctl start quorum-gate""")
    intent = held(system.sh(FIRST_SUBMIT))
    if is_edited:
        system.sh(f"echo '# changed' >>{CONFIG}")
    before = system.sh(f"cat {CONFIG}")
    restart = f"systemctl restart quorum-gate; {ADMIN}; qgate intent show {intent}"

    system.sh(f"apt-get install -y {new} </dev/null; {restart}")
    assert system.sh(f"cat {CONFIG}") == before
    system.sh(f"apt-get purge -y quorum-gate; apt-get install -y {new}; {restart}")
    assert not system.succeeds(f"test -e {DATA_KEY}")


def test_tarball(system: System, timed: Timed) -> None:
    tarball = package("*.tar.gz").name
    with timed("tarball"):
        system.sh(f"mkdir /opt/gate; tar -xf /mnt/packages/{tarball} -C /opt/gate --strip=1")
        shell = run_as_user(system, "/opt/gate/bin", "/opt/gate/examples/policies")
        held(system.sh(f"{shell}; {SUBMIT}"))
    verify_audit_log(system.sh, f"{shell}; export QGATE_API_KEY=$QGATE_AUDITOR_KEY")
    verify_schemas(system, "/opt/gate/schemas")
    licences = system.sh("cat /opt/gate/LICENSE /opt/gate/THIRD-PARTY-LICENSES")
    for holder in ["Quorum Gate contributors", "The LevelDB Authors", "Yann Collet", "openraft"]:
        assert holder in licences


def test_wheel(system: System, timed: Timed) -> None:
    wheel = package("*.whl").name
    assert re.fullmatch(r"quorum_gate_bin-[^-]+-py3-none-manylinux_2_\d+_\w+\.whl", wheel)
    with timed("wheel"):
        system.sh(f"python3 -m venv /opt/venv; /opt/venv/bin/pip install /mnt/packages/{wheel}")
        shell = run_as_user(system, "/opt/venv/bin", "/mnt/fixtures")
        held(system.sh(f"{shell}; {SUBMIT}"))
    verify_audit_log(system.sh, f"{shell}; export QGATE_API_KEY=$QGATE_AUDITOR_KEY")
    system.sh("/opt/venv/bin/pip uninstall -y quorum-gate-bin")
    assert system.sh("find /opt/venv -name 'qgate*'") == ""


def test_image(image: Image, network: Network, timed: Timed, tmp_path: Path) -> None:
    # As an engine fills a new volume.
    state = shutil.copytree(image.root / STATE[1:], tmp_path / "state")
    for folder in [state, state / "data"]:
        assert (image.root / STATE[1:] / folder.relative_to(state)).stat().st_uid == 10001
        volume(folder)
    container = Container(image, network, tmp_path)
    # Here the node creates its own key, and can write only to the volume.
    text = (ROOT / "deploy/debian/node.yaml").read_text().replace(DATA_KEY, f"{STATE}/data.key")
    (tmp_path / "node.yaml").write_text(text)
    config = Mount(tmp_path / "node.yaml", CONFIG)

    def sh(script: str) -> str:
        return run(*container.exec(), "sh", "-euc", script)

    try:
        with timed("image"):
            fixtures = Mount(FIXTURES, "/mnt/fixtures")
            container.start([config, fixtures, Mount(state, STATE, read_only=False)])
            container.wait_for((state / "admin.key").exists, "the first admin's key")
            held(sh(FIRST_SUBMIT))
        verify_audit_log(sh, f"cd {STATE}; {ADMIN}")
        assert sh("stat -c %U /proc/1") == "qgate"
        assert int(sh("grep -c BEGIN /etc/ssl/certs/ca-certificates.crt")) > 100
    finally:
        assert container.stop() == 0, container.log.read_text()


def test_image_and_dockerfile_agree(image: Image) -> None:
    lines = (ROOT / "deploy/Dockerfile").read_text().splitlines()
    stated = dict(line.split(" ", 1) for line in lines if re.match("[A-Z]+ ", line))
    assert image.config["User"] == stated["USER"]
    assert image.config["WorkingDir"] == stated["WORKDIR"]
    assert image.config["Entrypoint"] == json.loads(stated["ENTRYPOINT"])
    assert image.config["Cmd"] == json.loads(stated["CMD"])
    assert list(image.config["ExposedPorts"]) == [f"{p}/tcp" for p in stated["EXPOSE"].split()]
