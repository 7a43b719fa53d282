package fencing

import (
	"errors"
	"maps"
	"slices"
	"strings"
)

// The agents that are built in and talk to the BMC of one machine.
const (
	IPMI    = "ipmi"
	Redfish = "redfish"
)

// NativeBMC reports whether an agent is IPMI or Redfish.
func NativeBMC(agent string) bool { return agent == IPMI || agent == Redfish }

// IdentifyParameter is set in the Status order for a target that is up. It asks a native BMC agent to compare the system that
// the BMC controls with the target.
const IdentifyParameter = "pcmk_identify"

// ErrUnidentified is wrapped in the result of such an order if the device works, but the comparison was inconclusive.
var ErrUnidentified = errors.New("only a real fencing shows that this is the right BMC")

// OtherMachine is part of the result of such an order if the comparison failed.
const OtherMachine = "it controls another machine"

// IdentityCheck is part of the result of an order that has failed because the BMC could not be identified.
const IdentityCheck = "identity check (see pcmk_identify)"

// Match is the result of an order with IdentifyParameter if the comparison succeeded, and counts as a success. It has the fields of
// Device.Machine that the BMC has shown.
type Match string

func (m Match) Error() string { return string(m) }

// Matched ends Device.Machine if the node's BMC has shown a part of that identity before. An inconclusive comparison then fails the order.
const Matched = "&matched"

// Identifying returns the device for an order that compares. An operator turns the comparison off by setting IdentifyParameter to false.
func Identifying(d Device) Device {
	if NativeBMC(d.Agent) {
		params := map[string]string{IdentifyParameter: "true"}
		maps.Copy(params, d.Params)
		d.Params = params
		if !Identifies(d) {
			delete(params, IdentifyParameter) // earlier releases take any value for true
		}
	}
	return d
}

// Identifies reports whether an order with this device asks for the comparison.
func Identifies(d Device) bool {
	return slices.Contains([]string{"true", "yes", "on", "y", "1"}, strings.ToLower(d.Params[IdentifyParameter]))
}
