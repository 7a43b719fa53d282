package cluster

import "encoding/json"

// SetupOf begins the name of the transient node attribute that holds a Setup.
const SetupOf = "#setup-"

// Setup is what an instance of a replicated service reports about its configuration. Status and doctor read it.
type Setup struct {
	// Restart lists the settings that take effect with the next restart.
	Restart []string `json:"restart,omitempty"`
	// PrimaryFirst says that the pending settings need the primary to restart before its replicas.
	PrimaryFirst bool `json:"primary_first,omitempty"`
	// Unsafe lists the settings with which an acknowledged write can be lost.
	Unsafe []string `json:"unsafe,omitempty"`
	// Rejected describes configuration that is not in effect because it is invalid.
	Rejected []string `json:"rejected,omitempty"`
	// Notes are findings for doctor, such as an administrator's setting that the agent overrides.
	Notes []string `json:"notes,omitempty"`
	// Values are the non-default settings that should be equal on all nodes. Text that may hold a password is replaced by a digest.
	Values map[string]string `json:"values,omitempty"`
	// ArchiveStalled says that WAL on this node has been waiting too long to be archived.
	ArchiveStalled bool `json:"archive_stalled,omitempty"`
	// Empty says that the node has no data.
	Empty bool `json:"empty,omitempty"`
}

// ParseSetup reads the attribute; ok is false if the text is not one.
func ParseSetup(text string) (s Setup, ok bool) {
	if err := json.Unmarshal([]byte(text), &s); err != nil {
		return Setup{}, false
	}
	return s, true
}

func (s Setup) String() string {
	text, _ := json.Marshal(s) // strings and booleans always encode
	return string(text)
}
