package cib

import "encoding/json"

// StoreRecord returns the change that keeps a resource's record, such as a job's state, in an attribute of its ticket.
func StoreRecord[T any](resource, attribute string, record T) Change {
	text, err := json.Marshal(record)
	if err != nil {
		panic("record of " + resource + ": " + err.Error()) // numbers and strings always encode
	}
	return Change{SetTicket: &SetTicket{ID: JobTicket + resource, State: &TicketState{Granted: "false", Extra: []Attr{{Name: attribute, Value: string(text)}}}}}
}
