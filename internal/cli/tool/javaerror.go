package tool

import (
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
)

// JavaError formats a broker error as a Java exception, including the class name, which scripts
// search for.
func JavaError(err error, message *string) string {
	var code *kerr.Error
	if !errors.As(err, &code) {
		return Explain(err)
	}
	if code == kerr.InvalidRecord {
		return "org.apache.kafka.common.InvalidRecordException: " + KafkaMessage(err, message)
	}
	return "org.apache.kafka.common.errors." + javaClass(code.Message) + ": " + KafkaMessage(err, message)
}

// javaClass maps an error name such as GROUP_ID_NOT_FOUND to its exception class,
// GroupIdNotFoundException.
func javaClass(code string) string {
	irregular := map[string]string{
		"CORRUPT_MESSAGE":                      "CorruptRecordException",
		"DELEGATION_TOKEN_AUTH_DISABLED":       "DelegationTokenDisabledException",
		"DELEGATION_TOKEN_REQUEST_NOT_ALLOWED": "UnsupportedByAuthenticationException",
		"DUPLICATE_SEQUENCE_NUMBER":            "DuplicateSequenceException",
		"FETCH_SESSION_TOPIC_ID_ERROR":         "FetchSessionTopicIdException",
		"INVALID_CONFIG":                       "InvalidConfigurationException",
		"INVALID_PRODUCER_ID_MAPPING":          "InvalidPidMappingException",
		"INVALID_REGULAR_EXPRESSION":           "InvalidRegularExpression",
		"INVALID_TOPIC_EXCEPTION":              "InvalidTopicException",
		"INVALID_TRANSACTION_TIMEOUT":          "InvalidTxnTimeoutException",
		"KAFKA_STORAGE_ERROR":                  "KafkaStorageException",
		"MESSAGE_TOO_LARGE":                    "RecordTooLargeException",
		"NETWORK_EXCEPTION":                    "NetworkException",
		"NON_EMPTY_GROUP":                      "GroupNotEmptyException",
		"NOT_LEADER_FOR_PARTITION":             "NotLeaderOrFollowerException",
		"OFFSET_METADATA_TOO_LARGE":            "OffsetMetadataTooLarge",
		"OUT_OF_ORDER_SEQUENCE_NUMBER":         "OutOfOrderSequenceException",
		"PRINCIPAL_DESERIALIZATION_FAILURE":    "PrincipalDeserializationException",
		"RECORD_LIST_TOO_LARGE":                "RecordBatchTooLargeException",
		"REQUEST_TIMED_OUT":                    "TimeoutException",
		"SASL_AUTHENTICATION_FAILED":           "SaslAuthenticationException",
		"STALE_CONTROLLER_EPOCH":               "ControllerMovedException",
		"TOPIC_ALREADY_EXISTS":                 "TopicExistsException",
		"UNKNOWN_SERVER_ERROR":                 "UnknownServerException",
	}
	if class, ok := irregular[code]; ok {
		return class
	}
	code = strings.Replace(code, "AUTHORIZATION_FAILED", "AUTHORIZATION", 1)
	var b strings.Builder
	for _, word := range strings.Split(strings.ToLower(code), "_") {
		if word != "" {
			b.WriteString(strings.ToUpper(word[:1]) + word[1:])
		}
	}
	return b.String() + "Exception"
}
