package vm

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"paceline/agent/sys/lists"
)

// Guests name their network interfaces by PCI slot, so a device must never change its slot. QEMU assigns slots in the order of the command
// line, and that order is fixed for a machine's first devices: disks, cards, seed, node. When the devices change later, the commit records the
// order in the parameter slots (see Pins): a removed device leaves a placeholder, and an added one gets an explicit slot above the others.

const (
	// slotsAuto in the parameter slots discards the recorded order.
	slotsAuto = "auto"
	// slotFirst is the lowest explicit slot; the ones below remain for the devices in options. QEMU's USB controller has the one after slotLast.
	slotFirst, slotLast = 12, 28
	// slotsReserved counts the slots before the first disk, and two for options after the last device.
	slotsReserved = 8
)

// slot is the place of one device on the PCI bus.
type slot struct {
	device  string // disk0, net0, seed, node
	address int    // 0: the next free one
}

type layout []slot

var slotForm = regexp.MustCompile(`^(disk[0-7]|net[0-7]|seed|node)(?:@([0-9]{1,2}))?$`)

func parseLayout(text string) (layout, error) {
	if text == slotsAuto {
		return nil, nil
	}
	var l layout
	for word := range strings.FieldsSeq(text) {
		m := slotForm.FindStringSubmatch(word)
		if m == nil {
			return nil, fmt.Errorf("invalid entry %q (example: disk0 net0 disk1@12)", word)
		}
		s := slot{device: m[1]}
		if m[2] != "" {
			if s.address, _ = strconv.Atoi(m[2]); s.address < slotFirst || s.address > slotLast {
				return nil, fmt.Errorf("%s: the slot must be from %d to %d", word, slotFirst, slotLast)
			}
		}
		if l.has(s.device) || s.address != 0 && l.uses(s.address) {
			return nil, fmt.Errorf("%s: the device or the slot is listed twice", word)
		}
		l = append(l, s)
	}
	return l, nil
}

func (l layout) String() string {
	var words []string
	for _, s := range l {
		if s.address == 0 {
			words = append(words, s.device)
		} else {
			words = append(words, fmt.Sprintf("%s@%d", s.device, s.address))
		}
	}
	return strings.Join(words, " ")
}

func (l layout) has(device string) bool {
	return slices.ContainsFunc(l, func(s slot) bool { return s.device == device })
}

func (l layout) uses(address int) bool {
	return slices.ContainsFunc(l, func(s slot) bool { return s.address == address })
}

// defaultLayout is the order of a machine whose devices have never changed. Release 0a3b7da has the same.
func defaultLayout(disks, cards int, seed, node bool) layout {
	var l layout
	for i := range min(disks, partsMax) {
		l = append(l, slot{device: "disk" + strconv.Itoa(i)})
	}
	for i := range min(cards, partsMax) {
		l = append(l, slot{device: "net" + strconv.Itoa(i)})
	}
	if seed {
		l = append(l, slot{device: seedDir})
	}
	if node {
		l = append(l, slot{device: nodeDir})
	}
	return l
}

// fit returns the layout for these devices in which none of l changes its slot. An empty l becomes the default.
func (l layout) fit(devices layout) layout {
	if len(l) == 0 {
		return devices
	}
	l = lists.WithoutFunc(l, func(s slot) bool { return s.address != 0 && !devices.has(s.device) })
	next := slotsReserved
	for _, s := range l {
		if s.address == 0 {
			next++
		}
	}
	next = max(next, slotFirst)
	for _, d := range devices {
		if l.has(d.device) {
			continue
		}
		for l.uses(next) {
			next++
		}
		if next <= slotLast { // else, with nearly all 18 devices, QEMU picks one
			d.address = next
		}
		l = append(l, d)
	}
	return l
}
