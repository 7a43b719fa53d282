package bmc

import (
	"encoding/hex"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"uuid"

	"paceline/fencing"
)

// Identity identifies a machine. Any part may be missing, or a vendor's placeholder.
type Identity struct {
	UUID    string   `json:"uuid,omitempty"`
	Serials []string `json:"serials,omitempty"` // of the product and of its mainboard
}

// LocalIdentity reads this machine's identity from DMI; root is "/" except in tests.
func LocalIdentity(root string) Identity {
	read := func(name string) string {
		b, err := os.ReadFile(filepath.Join(root, "sys/class/dmi/id", name))
		if err != nil {
			return ""
		}
		return strings.TrimSpace(string(b))
	}
	return Identity{UUID: read("product_uuid"), Serials: []string{read("product_serial"), read("board_serial")}}
}

// placeholders are what firmware reports where the vendor has set nothing, in lower case.
var placeholders = []string{
	"03000200-0400-0500-0006-000700080009", "0123456789", "123456789", "1234567890", "default string", "n/a", "none", "not applicable", "not available",
	"not specified", "system serial number", "base board serial number", "to be filled by o.e.m.", "unknown",
}

// normalizeID normalizes a UUID or a serial number; the result is empty for a placeholder.
func normalizeID(text string) string {
	text = strings.ToLower(strings.Trim(text, " \t\x00."))
	if strings.Trim(text, "0-") == "" || strings.Trim(text, "f-") == "" || slices.Contains(placeholders, text) || slices.Contains(placeholders, text+".") {
		return ""
	}
	return text
}

// uuidForms returns a UUID in each byte order that BMCs use: that of RFC 4122, of SMBIOS and of IPMI. It is empty for an invalid UUID or
// a placeholder.
func uuidForms(text string) []string {
	b, err := hex.DecodeString(strings.ReplaceAll(strings.TrimSpace(text), "-", ""))
	if err != nil || len(b) != 16 {
		return nil
	}
	smbios, ipmi := slices.Clone(b), slices.Clone(b)
	slices.Reverse(smbios[:4])
	slices.Reverse(smbios[4:6])
	slices.Reverse(smbios[6:8])
	slices.Reverse(ipmi)
	forms := []string{formatUUID(b), formatUUID(smbios), formatUUID(ipmi)}
	if slices.ContainsFunc(forms, func(form string) bool { return normalizeID(form) == "" }) {
		return nil
	}
	return forms
}

func formatUUID(b []byte) string { return uuid.UUID(b).String() }

func (id Identity) serials() []string {
	return slices.DeleteFunc(slices.Clone(id.Serials), func(s string) bool { return normalizeID(s) == "" })
}

func (id Identity) hasSerial(serial string) bool {
	return slices.ContainsFunc(id.Serials, func(s string) bool { return normalizeID(s) == normalizeID(serial) })
}

// compare returns a fencing.Match if the BMC's system is the target. If the comparison is inconclusive, the error wraps fencing.ErrUnidentified.
func compare(controlled, own Identity, target string) error {
	const wrong = fencing.OtherMachine + ": its system has %s %q, but %s has %q; fix the device's address, or if it is right, set pcmk_identify=false and test it while the node is online"
	theirUUID, ownUUID := uuidForms(controlled.UUID), uuidForms(own.UUID)
	uuids := len(theirUUID) > 0 && len(ownUUID) > 0
	theirs, ours := controlled.serials(), own.serials()
	common := slices.DeleteFunc(own.serials(), func(s string) bool { return !controlled.hasSerial(s) })
	switch {
	case uuids && slices.Contains(theirUUID, ownUUID[0]):
		return fencing.Match(Identity{own.UUID, common}.Encode())
	case !uuids && len(common) > 0:
		return fencing.Match(Identity{Serials: common}.Encode())
	case len(common) > 0: // some BMCs have a UUID of their own, and the nodes of some chassis share a serial number
		return fmt.Errorf("it reports the serial number of %s, but a different UUID; %w", target, fencing.ErrUnidentified)
	case uuids:
		return fmt.Errorf(wrong, "UUID", theirUUID[0], target, ownUUID[0])
	case len(theirs) > 0 && len(ours) > 0:
		return fmt.Errorf(wrong, "serial number", theirs[0], target, ours[0])
	}
	return fmt.Errorf("there is no UUID or serial number that both it and %s report; %w", target, fencing.ErrUnidentified)
}

func isMatch(err error) bool { return errors.As(err, new(fencing.Match)) }

// Encode returns the stored form, which is empty if nothing identifies the machine.
func (id Identity) Encode() string {
	return url.Values{"uuid": strings.Fields(normalizeID(id.UUID)), "serial": id.serials()}.Encode()
}
