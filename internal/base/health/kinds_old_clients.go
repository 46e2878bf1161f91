package health

// The kinds of problems with clients that send request versions which Apache Kafka 4 has removed.
const (
	OldClient        Kind = "old_client"
	OldClientRefused Kind = "old_client_refused"
)

func oldClientKinds() []Description {
	return []Description{{
		Kind:     OldClient,
		Severity: Note,
		Summary:  "Clients use request versions that Apache Kafka 4 has removed.",
		Advice:   "They are served. Upgrade their libraries before you set old.clients.enable=false or add brokers of Apache Kafka 4.",
	}, {
		Kind:     OldClientRefused,
		Severity: Warning,
		Summary:  "Clients are refused because they use old request versions.",
		Advice:   "Upgrade their libraries, or set old.clients.enable=true.",
	}}
}
