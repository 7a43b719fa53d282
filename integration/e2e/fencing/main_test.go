package fencing

import (
	"testing"

	"paceline/integration/lab/labtest"
)

func TestMain(m *testing.M) {
	labtest.Main(m, labtest.Weights{
		"TestLinkFaults":            labtest.Sensitive,
		"TestClonedNode":            labtest.Sensitive,
		"TestCutOffNodeObeysPolicy": labtest.Sensitive,
		"TestNativeIPMI":            labtest.Busy,
	})
}

const (
	shop     = labtest.Shop
	storyMax = labtest.StoryMax
	vip      = labtest.VIP
)

// The shared helpers, under short names.
var (
	audit         = labtest.Audit
	await         = labtest.Await
	binaries      = labtest.Binaries
	cleanUp       = labtest.CleanUp
	commit        = labtest.Commit
	commitOn      = labtest.CommitOn
	committed     = labtest.Committed
	fencingWords  = labtest.FencingText
	joinToken     = labtest.JoinToken
	must          = labtest.Must
	newcomers     = labtest.ClusterWithSpares
	open          = labtest.Open
	parallel      = labtest.Parallel
	promoted      = labtest.Promoted
	says          = labtest.ExpectOutput
	simulateBMCs  = labtest.SimulateBMCs
	start         = labtest.Start
	storyLab      = labtest.StoryLab
	survivesCrash = labtest.SurvivesCrash
	three         = labtest.ThreeNodesUp
)
