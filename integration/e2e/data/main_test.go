package data

import (
	"testing"

	"paceline/integration/lab/labtest"
)

func TestMain(m *testing.M) {
	labtest.Main(m, labtest.Weights{
		"TestSiteWithAnOlderNode":     labtest.Busy,
		"TestAdoptedDatabases":        labtest.Busy,
		"TestDatabase":                labtest.Busy,
		"TestDatabasesOfDebian":       labtest.Busy,
		"TestPostgres":                labtest.Database,
		"TestPostgresAcceptsALoss":    labtest.Database,
		"TestPostgresAtTwoSites":      labtest.Database,
		"TestPostgresBesideOthers":    labtest.Database,
		"TestPostgresFaults":          labtest.Database,
		"TestPostgresFromPatroni":     labtest.Database,
		"TestPostgresLogicalSlots":    labtest.Database,
		"TestPostgresRestore":         labtest.Database,
		"TestPostgresSettings":        labtest.Database,
		"TestPostgresTakesDataAsItIs": labtest.Database,
		"TestRollingReboot":           labtest.Database,
		"TestPostgresTutorial":        labtest.Database,
	})
}

const (
	newerDaemon = labtest.NewerDaemon
	olderDaemon = labtest.OlderDaemon
	storyMax    = labtest.StoryMax
	vip         = labtest.VIP
)

// The shared helpers, under short names.
var (
	audit        = labtest.Audit
	await        = labtest.Await
	binaries     = labtest.Binaries
	cleanUp      = labtest.CleanUp
	incarnation  = labtest.Incarnation
	must         = labtest.Must
	needAgent    = labtest.NeedAgent
	promoted     = labtest.Promoted
	reloadDaemon = labtest.ReloadDaemon
	says         = labtest.ExpectOutput
	services     = labtest.Services
	start        = labtest.Start
	storyLab     = labtest.StoryLab
)
