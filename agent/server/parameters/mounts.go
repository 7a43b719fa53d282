package parameters

// markSharedDevices tells the mount agent which mounts may have their device mounted on another node at the same time: by another instance,
// or by another resource. That one may be read-only, since it would still replay the journal. Only a group is proof of safety:
// resources that are merely colocated move one by one.
func markSharedDevices(list []primitive) {
	type place struct {
		unit   string
		cloned bool
	}
	users := map[string][]int{}
	for i, p := range list {
		for _, params := range p.variants {
			if p.agent.Type == "mount" {
				users[params["device"]] = append(users[params["device"]], i)
			}
		}
	}
	for _, mounts := range users {
		places := map[place]bool{}
		for _, i := range mounts {
			places[place{list[i].unit, false}], places[place{list[i].unit, list[i].cloned}] = true, true
		}
		for _, i := range mounts {
			if len(places) > 1 {
				list[i].meta["cloned"] = "true"
				list[i].exposure += len(places)
			}
		}
	}
}
