package command

import (
	"paceline/agent/cib"
	"paceline/agent/cib/cibxml"
	"paceline/agent/sys/encoding"
	"paceline/ctl/crm"
)

var configureConvertCommand = command{
	path: "configure convert", short: "convert a configuration between the crm language, XML and JSON", run: runConvert,
	long: "Reads a configuration from a file or standard input, detects its format, and prints it in the requested format. Does not\n" +
		"need or change a cluster. XML content that paceline cannot represent is reported on standard error.",
	args:     []arg{optionalFileArg},
	flags:    []flag{textFlag("to", "", "output `FORMAT`: xml, crm or json (required)")},
	examples: []string{"paceline configure convert --to xml web.crm", "cibadmin -Q | paceline configure convert --to crm"},
}

// runConvert translates a configuration between the crm language, XML and JSON. It needs no cluster.
func runConvert(in *invocation) error {
	to := in.c.String("to")
	if to != "xml" && to != "crm" && to != "json" {
		e := usagef("paceline configure convert: unknown format %q", to)
		if to == "" {
			e = usagef("paceline configure convert: --to is required")
		}
		e.hint = "valid formats: xml, crm, json"
		return e
	}
	name, file := "standard input", "-"
	if len(in.args) == 1 {
		name, file = in.arg(0), in.arg(0)
	}
	text, err := in.readFile(file)
	if err != nil {
		return err
	}
	conf, notes, err := readConfiguration(name, text)
	if err != nil {
		return err
	}
	printEach(in.Err, "warning: %s\n", notes)
	switch to {
	case "xml":
		return cibxml.Export(in.Out, &cib.CIB{Configuration: *conf})
	case "json":
		return in.writeJSON(conf)
	}
	return printCRM(in.Out, conf)
}

// readConfiguration reads a configuration by itself, in either form, with what is worth knowing about it.
func readConfiguration(name string, text []byte) (*cib.Configuration, []string, error) {
	switch {
	case isXML(text):
		return parseXML(name, text)
	case encoding.IsJSON(text):
		return parseJSON(name, text)
	}
	conf, notes, err := crm.Add(&cib.Configuration{}, string(text))
	if err != nil {
		return nil, nil, mistakes(name, err)
	}
	return conf, remarks(name, notes), nil
}
