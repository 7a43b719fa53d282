package command

import (
	"slices"

	"paceline/ctl/booth"
)

var siteFromBoothCommand = command{
	path: "site from-booth", short: "convert a booth.conf into commands that create its sites and tickets", run: runSiteFromBooth,
	long:     "Does not need or change a cluster. Unsupported settings are reported on standard error. Use '-' to read standard input.",
	args:     []arg{fileArg},
	examples: []string{"paceline site from-booth /etc/booth/booth.conf"},
}

func runSiteFromBooth(in *invocation) error {
	text, err := in.readText(in.arg(0), booth.SizeMax)
	if err != nil {
		return err
	}
	c, err := booth.Read(string(text))
	if err != nil {
		return usagef("read %s: %v", in.arg(0), err)
	}
	steps, notes := c.Steps()
	for _, s := range steps {
		in.printf("# %s\n%s\n", s.Where, s.Command)
	}
	in.printNotes(slices.Concat(c.Notes, notes))
	return nil
}
