package cache

import "paceline/resources/cluster"

// boardHost is a host that has only its view.
type boardHost struct {
	cluster.Host
	board *cluster.Board
}

func (h boardHost) Now() (cluster.State, <-chan struct{}) { return h.board.Now() }
