package transition

import (
	"hash/fnv"
	"slices"
	"strconv"
	"strings"

	"paceline/agent/cib"
)

// Definition is what the cluster must know to stop an instance that the configuration no longer describes. It is stored in the record of the
// instance's last one-time operation, beside the agent and the digest of the parameters. The parameters themselves stay on the node.
type Definition struct {
	StopTimeoutMS, DemoteTimeoutMS int64 // 0 is the default
	Dependencies                   []Dependency
	// SparesNode is set if a failed stop must not fence the node.
	SparesNode bool
	// UsesCapacity is set if the instance has utilization.
	UsesCapacity bool
	// Disks are the settings.DiskDigests that a VM or a mount was started with.
	Disks []string
	// Origins are the resources that may have started the service, if a probe found it running, as after a rename.
	Origins []Ref
	// MigratedAt is the revision of the configuration with which a migration began, until its target knows the service; else 0.
	MigratedAt uint64
}

// Ref is a digest of a resource's name. A user who may read a record may not be allowed to know the resources that it refers to.
type Ref string

// RefOf returns the Ref of a name.
func RefOf(name string) Ref {
	h := fnv.New64a()
	_, _ = h.Write([]byte(name)) // it never fails
	return Ref(strconv.FormatUint(h.Sum64(), 36))
}

// Dependency says that an instance stops before a primitive does.
type Dependency struct {
	On    Ref
	Flags DependencyFlags
}

// DependencyFlags qualify a Dependency. Their values are stored.
type DependencyFlags uint8

// The flags of a Dependency.
const (
	DependencyMandatory      DependencyFlags = 1 << iota
	DependencyLocal                          // only on the instance on the same node
	DependencyOfPromoted                     // it ends with the dependent's demotion, not its stop
	DependencyOnPromoted                     // it delays the primitive's demotion, not its stop
	DependencyLapsed                         // it left the configuration while both kept running, so it yields to any other ordering
	DependencyOnEarlierNodes                 // only on the instances on nodes that are configured earlier, as within an ordered clone
)

const (
	dependenciesAttribute = "paceline-dependencies"
	capacityAttribute     = "paceline-uses-capacity"
	disksAttribute        = "paceline-disks"
	sparesAttribute       = "paceline-spares-node"
	originAttribute       = "paceline-origin"
	migratedAttribute     = "paceline-migrated-at"
)

// DefinitionOf returns the definition in a record, which may be nil.
func DefinitionOf(op *cib.OpRecord) (d Definition) {
	if op == nil {
		return d
	}
	d.StopTimeoutMS, d.DemoteTimeoutMS = op.EndTimeouts()
	for _, a := range op.Extra {
		switch a.Name {
		case dependenciesAttribute:
			for field := range strings.FieldsSeq(a.Value) {
				on, number, _ := strings.Cut(field, ":")
				if flags, err := strconv.ParseUint(number, 10, 8); err == nil {
					d.Dependencies = append(d.Dependencies, Dependency{Ref(on), DependencyFlags(flags)})
				}
			}
		case capacityAttribute:
			d.UsesCapacity = true
		case sparesAttribute:
			d.SparesNode = true
		case disksAttribute:
			d.Disks = strings.Fields(a.Value)
		case originAttribute:
			for field := range strings.FieldsSeq(a.Value) {
				d.Origins = append(d.Origins, Ref(field))
			}
		case migratedAttribute:
			d.MigratedAt, _ = strconv.ParseUint(a.Value, 10, 64)
		}
	}
	return d
}

// Store replaces the definition in a record. It does not modify attributes that the record shares with a copy.
func (d Definition) Store(op *cib.OpRecord) {
	others := slices.DeleteFunc(slices.Clone(op.Extra), func(a cib.Attr) bool {
		return len(DefinitionOf(&cib.OpRecord{Extra: []cib.Attr{a}}).attributes()) > 0
	})
	op.Extra = slices.Concat(d.attributes(), others)
}

// Equal reports whether two definitions are the same.
func (d Definition) Equal(o Definition) bool {
	return d.StopTimeoutMS == o.StopTimeoutMS && d.DemoteTimeoutMS == o.DemoteTimeoutMS && d.UsesCapacity == o.UsesCapacity && slices.Equal(d.Origins, o.Origins) &&
		d.SparesNode == o.SparesNode && slices.Equal(d.Dependencies, o.Dependencies) && slices.Equal(d.Disks, o.Disks)
}

func (d Definition) attributes() []cib.Attr {
	var op cib.OpRecord
	op.SetEndTimeouts(d.StopTimeoutMS, d.DemoteTimeoutMS)
	add := func(name string, fields ...string) {
		if value := strings.Join(fields, " "); value != "" {
			op.Extra = append(op.Extra, cib.Attr{Name: name, Value: value})
		}
	}
	var dependencies, origins []string
	for _, r := range d.Origins {
		origins = append(origins, string(r))
	}
	for _, k := range d.Dependencies {
		dependencies = append(dependencies, string(k.On)+":"+strconv.Itoa(int(k.Flags)))
	}
	add(dependenciesAttribute, dependencies...)
	add(disksAttribute, d.Disks...)
	add(originAttribute, origins...)
	if d.MigratedAt > 0 {
		add(migratedAttribute, strconv.FormatUint(d.MigratedAt, 10))
	}
	if d.UsesCapacity {
		add(capacityAttribute, "true")
	}
	if d.SparesNode {
		add(sparesAttribute, "true")
	}
	return op.Extra
}
