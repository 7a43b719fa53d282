package operator

import (
	"testing"

	"paceline/integration/lab/labtest"
)

func TestMain(m *testing.M) {
	labtest.Main(m, labtest.Weights{
		"TestConsole":             labtest.Heavy,
		"TestConsoleWithDatabase": labtest.Heavy,
		"TestDashboard":           labtest.Heavy,
		"TestPageOfTheNodes":      labtest.Heavy,
		"TestAlertsFire":          labtest.Busy,
		"TestAnsible":             labtest.Busy,
		"TestGettingStarted":      labtest.Busy,
		"TestReadmeConfiguration": labtest.Busy,
		"TestSystemdServiceGuide": labtest.Busy,
		"TestPrometheus":          labtest.Sensitive,
		"TestWordsOfTheDocuments": labtest.Busy,
	})
}

const (
	bmcPrefix = labtest.BMCPrefix
	diary     = labtest.RecordingAgent
	shop      = labtest.Shop
	storyMax  = labtest.StoryMax
	vip       = labtest.VIP
)

// The shared helpers, under short names.
var (
	audit         = labtest.Audit
	await         = labtest.Await
	binaries      = labtest.Binaries
	cleanUp       = labtest.CleanUp
	commit        = labtest.Commit
	must          = labtest.Must
	needAgent     = labtest.NeedAgent
	open          = labtest.Open
	parallel      = labtest.Parallel
	simulateBMCs  = labtest.SimulateBMCs
	restartDaemon = labtest.RestartDaemon
	start         = labtest.Start
	storyLab      = labtest.StoryLab
	survivesCrash = labtest.SurvivesCrash
)
