"""quorate-controld beside each node of a cluster, with every answer held against the API's description."""

import cluster
import contract


class Daemons(cluster.Daemons):
    """See scripts/cluster.py."""

    def api(self, node):
        """The daemon's API, of which every answer is held against the description."""
        return contract.Api(self.address(node))

    def wait_ready(self, *nodes, timeout_s=60):
        """Wait until /readyz of these daemons, or of all, succeeds."""
        self.cluster.wait_everywhere(lambda node: self.api(node).send("get", "/readyz").status == 200, "the daemons are ready", nodes, timeout_s)
