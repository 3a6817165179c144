"""Scans the TLS server at HOST PORT, whose authority is in FILE, and prints what sslyze faults, a line each.

The measure is Mozilla's intermediate configuration, which sslyze brings, and
what sslyze tests beyond it.
"""
import sys
from pathlib import Path

from sslyze import (
    CertificateInfoExtraArgument, ScanCommand, ScanCommandsExtraArguments, Scanner, ServerNetworkLocation, ServerScanRequest)
from sslyze.tls_config_checker.tls_config_checker import (
    SCAN_COMMANDS_NEEDED_BY_TLS_CONFIG_CHECKER, TlsConfiguration, ServerNotCompliantWithTlsConfiguration,
    TlsConfigurationEnum, check_server_against_tls_configuration)

host, port, authority = sys.argv[1:]
scanner = Scanner()
scanner.queue_scans([ServerScanRequest(
    ServerNetworkLocation(hostname=host, port=int(port)),
    scan_commands=SCAN_COMMANDS_NEEDED_BY_TLS_CONFIG_CHECKER | {ScanCommand.TLS_1_3_EARLY_DATA},
    scan_commands_extra_arguments=ScanCommandsExtraArguments(
        certificate_info=CertificateInfoExtraArgument(custom_ca_file=Path(authority))))])
profile = TlsConfiguration.get(TlsConfigurationEnum.INTERMEDIATE)
profile.tls_curves |= {"SecP256r1MLKEM768", "SecP384r1MLKEM1024"}  # Go's defaults, which add ML-KEM to curves of the profile
faults = []
for found in scanner.get_results():
    try:
        check_server_against_tls_configuration(found, profile)
    except ServerNotCompliantWithTlsConfiguration as e:
        e.issues.pop("maximum_certificate_lifespan", None)  # that of a certificate for development
        faults += e.issues.values()
    if found.scan_result.session_renegotiation.result.is_vulnerable_to_client_renegotiation_dos:
        faults.append("Clients can renegotiate.")
    if found.scan_result.tls_1_3_early_data.result.supports_early_data:
        faults.append("Early data, which can be replayed, is accepted.")
print("\n".join(faults) or "nothing to fault")
