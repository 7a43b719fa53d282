package api

// HealthState says whether a service, or all services of a cluster, are running.
type HealthState string

// The health states.
const (
	HealthHealthy  HealthState = "healthy"
	HealthDegraded HealthState = "degraded" // running, but an instance is missing or an agent reports a problem
	HealthOutage   HealthState = "outage"   // should be running, and is not
	HealthStopped  HealthState = "stopped"  // stopped on purpose; never the state of a cluster
	HealthUnknown  HealthState = "unknown"  // the status is stale, or the cluster waits for all nodes
)

// ServiceHealth summarizes whether the services are running. A service is a top-level resource other than a fence device.
type ServiceHealth struct {
	State    HealthState  `json:"state"`    // the worst state of any service
	Services int          `json:"services"` // number of services that should be running
	Running  int          `json:"running"`  // number of those that are healthy or degraded
	Impaired []Impairment `json:"impaired"` // outages first
}

// Impairment is a service that is down or degraded.
type Impairment struct {
	Resource string      `json:"resource"`
	State    HealthState `json:"state"`
	Cause    string      `json:"cause"` // the same text for all services with the same root cause
}
