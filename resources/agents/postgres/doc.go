// Package postgres is the native agent ocf:paceline:postgres, which sets up and runs a replicated PostgreSQL database.
//
// Guarantees, for writes that PostgreSQL acknowledged with synchronous_commit=on (its default) or stronger:
//
//   - A promoted node has all of them. The cluster has committed which nodes do (Record.Copies), and no other node is promoted unless
//     the operator accepts the loss. After a forced quorum, that set is determined again (fork.go), as it is at each promotion
//     under quorum commit (quorum.go).
//   - A replica joins the committed set only when it is in synchronous_standby_names, all WAL senders have applied that, and it has
//     all earlier writes; it leaves the committed set first. A partitioned primary can commit nothing, and so acknowledges nothing
//     that its replicas lack (copies.go).
//   - A server streams only from a primary that has all of its WAL (history.go, divergence.go). No timeline is used twice, and a
//     directory that was reset to an older state is not promoted (marks.go).
//   - Old data is removed only when its replacement is complete (swap.go), unless there is no space for both and another replica has a
//     copy or the operator confirms (reclone.go). Nothing is stopped, rewound or copied while the instance is unmanaged.
//   - After a demotion or a stop no primary runs on the data, even one that the cluster did not start (shutdown.go).
//   - A database is initialized once per resource, and a directory that holds anything else is left alone (start_action.go).
//
// These hold within a site. Other sites replicate asynchronously (standby.go): one that takes over fetches the WAL of the reachable
// nodes, and loses the rest. Data is never rewound toward a primary that does not know its last promotion (lineage.go).
//
// Decisions are pure functions: record.go, marks.go, history.go, lineage.go, start_action.go, eligibility.go and copies.go.
// Operations do the quick work.
// Each instance's controller (controller.go) does the slow work, such as cloning and rewinding, and selects synchronous replicas.
//
// Tested with tables, with a model that loses nodes between any two steps, and with real servers.
package postgres
