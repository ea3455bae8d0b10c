package adminapi

// SurveyTopics lists the topics that the caller may poll, unless nothing has changed that its reader has to follow.
var SurveyTopics = define[SurveyRequest, Survey](Call{Command: 9162, Name: "reader.survey", Bare: true})

// SurveyRequest names the caller's last Survey.
type SurveyRequest struct {
	Known SurveyVersion `json:"known"`
	Group string        `json:"group,omitempty"` // whose assignments the caller follows
}

// SurveyVersion identifies a Survey. The zero value is that of none.
type SurveyVersion struct {
	Op          uint64 `json:"op"`          // of the metadata
	Assignments uint64 `json:"assignments"` // a hash of those in all topics
}

// Survey is what decides the partitions of a reader.
type Survey struct {
	Version SurveyVersion   `json:"version"`
	Topics  []SurveyedTopic `json:"topics,omitzero"` // nil if the known survey still holds
}

// SurveyedTopic is a topic in a Survey.
type SurveyedTopic struct {
	Name       string `json:"name"` // the full name
	Partitions uint32 `json:"partitions"`
	Restoring  bool   `json:"restoring,omitempty"`  // its reads wait
	Assignment uint64 `json:"assignment,omitempty"` // a hash of the caller's in the group; 0 unless it is a member
}
