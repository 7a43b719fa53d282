package cib

import "strings"

// SoftwareAttribute is the transient attribute in which a node's daemon reports other cluster software on its machine: Software.String.
const SoftwareAttribute = "#other-software"

// States of other cluster software on a node.
const (
	SoftwareRunning = "running"
	SoftwareEnabled = "enabled" // it does not run, and starts at the next boot
	SoftwareAbsent  = "absent"  // of the sbd daemon only
)

// Software is the other cluster software that a node has.
type Software struct {
	Pacemaker  string   // its state; empty if it neither runs nor is enabled
	Keepalived string   // the same
	Addresses  []string // the virtual IPs in keepalived's configuration, without prefix lengths
	// SBDWatcher says whether the sbd daemon reads a shared disk: running or absent. Empty is unknown: a voter of 852a561 reports
	// absence only while SBDAgent is configured.
	SBDWatcher string
}

// String returns the value of SoftwareAttribute; empty where there is nothing to report.
func (s Software) String() string {
	var words []string
	add := func(name, value string) {
		if value != "" {
			words = append(words, name+"="+value)
		}
	}
	add("pacemaker", s.Pacemaker)
	add("keepalived", s.Keepalived)
	for _, a := range s.Addresses {
		words = append(words, "address="+a)
	}
	add("sbd", s.SBDWatcher)
	return strings.Join(words, " ")
}

// ParseSoftware reads a value of SoftwareAttribute. It skips words that it does not know.
func ParseSoftware(text string) Software {
	var s Software
	for word := range strings.FieldsSeq(text) {
		switch name, value, _ := strings.Cut(word, "="); name {
		case "pacemaker":
			s.Pacemaker = value
		case "keepalived":
			s.Keepalived = value
		case "address":
			s.Addresses = append(s.Addresses, value)
		case "sbd":
			s.SBDWatcher = value
		}
	}
	return s
}

// Software returns what the node last reported.
func (st *NodeState) Software() Software {
	text, _ := st.Transient(SoftwareAttribute)
	return ParseSoftware(text)
}
