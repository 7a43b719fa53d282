package cluster

import (
	"testing"

	"paceline/integration/lab/labtest"
)

func TestMain(m *testing.M) {
	labtest.Main(m, labtest.Weights{
		"TestCrowd":                         labtest.Alone,
		"TestDaemonCrash":                   labtest.Sensitive,
		"TestTwoNetworks":                   labtest.Sensitive,
		"TestUnit":                          labtest.Sensitive,
		"TestRollingUpgrade":                labtest.Heavy,
		"TestCoordinatorOfTwoLosesItsPower": labtest.Busy,
		"TestFullDisk":                      labtest.Busy,
		"TestIdleConnections":               labtest.Busy,
	})
}

const (
	newerDaemon = labtest.NewerDaemon
	olderDaemon = labtest.OlderDaemon
	shop        = labtest.Shop
	storyMax    = labtest.StoryMax
	vip         = labtest.VIP
)

// The shared helpers, under short names.
var (
	audit         = labtest.Audit
	await         = labtest.Await
	binaries      = labtest.Binaries
	cleanUp       = labtest.CleanUp
	commit        = labtest.Commit
	committed     = labtest.Committed
	fencingWords  = labtest.FencingText
	incarnation   = labtest.Incarnation
	joinToken     = labtest.JoinToken
	must          = labtest.Must
	newcomers     = labtest.ClusterWithSpares
	notFenced     = labtest.NotFenced
	open          = labtest.Open
	parallel      = labtest.Parallel
	promoted      = labtest.Promoted
	reloadDaemon  = labtest.ReloadDaemon
	restartDaemon = labtest.RestartDaemon
	said          = labtest.FailureText
	says          = labtest.ExpectOutput
	services      = labtest.Services
	start         = labtest.Start
	storyLab      = labtest.StoryLab
	three         = labtest.ThreeNodesUp
)
