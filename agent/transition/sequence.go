package transition

// Sequence lists the real actions in an order in which they can run.
func (g *Graph) Sequence() (out []*Action) {
	seen := make(map[*Action]bool, len(g.Actions))
	var visit func(a *Action)
	visit = func(a *Action) {
		if a == nil || seen[a] {
			return
		}
		seen[a] = true
		for _, id := range a.After {
			visit(g.action(id))
		}
		if a.Kind != KindPseudo {
			out = append(out, a)
		}
	}
	for _, a := range g.Actions {
		visit(a)
	}
	return out
}
