package status

// Readers says which groups read the copied topics. It is from a poll of the groups, which isn't older than Summary.UpToDate.
type Readers struct {
	// Groups has the groups that have members or may have some, and the share groups.
	Groups []Group `json:"groups,omitempty"`
	// Error is the reason if groups may be missing.
	Error string `json:"error,omitempty"`
}

// Group is a group in Readers.
type Group struct {
	Name       string `json:"name"`
	IsShare    bool   `json:"isShare,omitempty"`
	HasMembers bool   `json:"hasMembers,omitempty"`
	// Topics has the copied topics that the group reads, or for which it has offsets.
	Topics []string `json:"topics,omitempty"`
	// Error is the reason if members or topics may be missing.
	Error string `json:"error,omitempty"`
}
