"""The proxy's files, as Windows PowerShell saves them."""

import json
import subprocess

from processes import QGATE, Gate, Processes
from proxy import proxy_for_service
from vendor import Vendor

DOCUMENT = {"openapi": "3.0.3", "paths": {"/orders": {"get": {}}}}


def test_files_in_utf_16_are_read(processes: Processes, gate: Gate, vendor: Vendor) -> None:
    document = processes.directory / "shop.json"
    document.write_text(json.dumps(DOCUMENT), encoding="utf-16")
    command = [QGATE, "proxy", "service", "--from-openapi", str(document)]
    service = subprocess.check_output(command, text=True)
    (processes.directory / "shop.yaml").write_text(service, encoding="utf-16")
    proxy = proxy_for_service(processes, gate, "shop", {"use": "./shop.yaml"}, vendor.server_port)
    proxy.config.write_text(proxy.config.read_text(), encoding="utf-16")
    proxy.kill_and_restart()
    proxy.run("curl", "--fail", "https://shop.test/orders").expect_success()
