package link

import v1 "github.com/holdfast-storage/holdfast/api/v1"

// LogLevelRequest sets the log level of the running satellite. An empty level only queries the current level.
type LogLevelRequest struct {
	Fence Fence       `json:"fence"`
	Level v1.LogLevel `json:"level,omitempty"`
}

// LogLevelResponse reports the satellite's current log level.
type LogLevelResponse struct {
	Level v1.LogLevel `json:"level"`
}
