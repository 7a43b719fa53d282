# The inventory group that contains all nodes of the cluster, and no other host.
paceline_group: paceline
paceline_cluster_name: paceline

# A .deb or .rpm file on the control machine. If empty, paceline must already be installed.
paceline_package: ""

# The address at which other nodes reach this one. If empty, that of the default route.
paceline_address: ""

# More options for "cluster init" and "cluster join", as lists. They have no effect on a node that is already in the cluster.
paceline_node_options: []
paceline_init_options: []
paceline_join_options: []

# Secrets for secret:cluster:NAME, as name: value. An existing one keeps its value; change it with "paceline secret set".
paceline_cluster_secrets: {}

# Files in /etc/paceline for secret:file: references, as name: content.
paceline_secrets: {}

# The complete configuration, in the crm language. If empty, the configuration is not managed.
paceline_configuration: ""

# More options for "configure apply", such as --yes.
paceline_apply_options: []
