package kafka

// timeIndex is empty, because fetch.TimeIndex serves all protocols.
type timeIndex struct{}
