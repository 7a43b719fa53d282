package daemon

// logFormatOf returns the newest log format that a node reads, or 0 if that is unknown. It is unknown for a node that is not alive,
// because that node may come back with another release.
func (n *node) logFormatOf(id string) int {
	if m, _ := n.members.View().ByID(id); m.Alive() {
		return m.LogFormat
	}
	return 0
}
