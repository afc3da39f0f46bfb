#!/usr/bin/python3
"""Which certificates a daemon and a gateway admit, on one machine. client_certificates.py has real clients, and takes longer."""

import tap
from client_certificates import SHOP, cut_off, expect_refusal, issue, other_credentials, refusals, reload, revocation, running, whoami
from tap import equal


def endings(site):
  """A revocation list, or a subject's loss of its certificate, ends open connections and refuses new ones"""
  lost = issue(site, SHOP, site.ca)
  with cut_off(site, lost):
    reload(site, site.ca.chain + revocation(site.ca, lost))
  expect_refusal(site, lost, "is revoked")
  equal(whoami(site, site.shop), "client:shop", "the subject of another certificate")
  with cut_off(site, site.shop):
    site.nodes.quorate("client", "alter", "shop", "--certificate", "none")


tap.run([other_credentials, refusals, endings], lambda: running(1))
