package s3

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"github.com/minio/minio-go/v7"

	"gregor/internal/storage/objstore"
	"gregor/internal/storage/objstore/credentials"
)

// answerError is an S3 error response with an explanation for the operator.
type answerError struct {
	answer minio.ErrorResponse
	text   string
}

func (e *answerError) Error() string { return e.text }
func (e *answerError) Unwrap() error { return e.answer }

func (e *answerError) Is(target error) bool {
	return target == objstore.ErrArchived && e.answer.Code == "InvalidObjectState"
}

// answerOf returns the S3 error response that err wraps, or the zero value.
func answerOf(err error) minio.ErrorResponse {
	var answer minio.ErrorResponse
	errors.As(err, &answer)
	return answer
}

// isNoSuchKey reports whether S3 itself has answered that an object does not exist. minio-go
// assigns the same code to any response with status 404, but a 404 from a proxy or a wrong endpoint
// proves nothing about the object.
func isNoSuchKey(answer minio.ErrorResponse) bool {
	return answer.Code == "NoSuchKey" && isFromS3(answer)
}

func isFromS3(answer minio.ErrorResponse) bool {
	return answer.XMLName.Local == "Error" || answer.RequestID != ""
}

// isUnsupported reports whether the server lacks a feature that the request has used.
func isUnsupported(answer minio.ErrorResponse) bool {
	return answer.StatusCode == http.StatusNotImplemented || answer.Code == "NotImplemented"
}

func rejectsKeys(answer minio.ErrorResponse) bool {
	switch answer.Code {
	case "ExpiredToken", "InvalidToken", "InvalidTokenId", "TokenRefreshRequired",
		"InvalidAccessKeyId", "SignatureDoesNotMatch", "AccessDenied":
		return true
	}
	return false
}

func namesOtherRegion(answer minio.ErrorResponse, region string) bool {
	switch answer.StatusCode {
	case http.StatusMovedPermanently, http.StatusTemporaryRedirect, http.StatusBadRequest:
		return answer.Region != region && regionPattern.MatchString(answer.Region)
	}
	return false
}

// isPermanent reports whether a retry of the request would fail in the same way.
func isPermanent(err error) bool {
	var certificate *tls.CertificateVerificationError
	var notTLS tls.RecordHeaderError
	if errors.As(err, &certificate) || errors.As(err, &notTLS) || errors.Is(err, http.ErrSchemeMismatch) {
		return true
	}
	if errors.Is(err, credentials.ErrUnusable) || errors.Is(err, objstore.ErrRefused) {
		return true
	}
	answer := answerOf(err)
	switch answer.Code {
	case "RequestTimeout", "BadDigest", "IncompleteBody", "SlowDown", "Throttling", "RequestLimitExceeded":
		return false
	// These are matched by code, because the per-key errors of a bulk deletion have no HTTP status.
	case "NotImplemented", "AccessDenied":
		return true
	}
	switch answer.StatusCode {
	case http.StatusRequestTimeout, http.StatusConflict, http.StatusTooManyRequests, http.StatusTemporaryRedirect, 499:
		return false
	}
	return answer.StatusCode >= 300 && answer.StatusCode < 500 || answer.StatusCode == http.StatusNotImplemented
}

// explain converts the error of one attempt into an objstore error that names the likely cause. c
// is nil if no credentials were available.
func explain(err error, c *client) error {
	answer := answerOf(err)
	if isNoSuchKey(answer) {
		return objstore.ErrNotFound
	}
	// An aborted multipart upload cannot be continued, but a new upload may succeed, so
	// NoSuchUpload must not be reported as the permanent ErrRefused.
	refused := isPermanent(err) && answer.Code != "NoSuchUpload" && !errors.Is(err, objstore.ErrRefused)
	if answer.Code != "" || answer.StatusCode != 0 {
		err = &answerError{answer: answer, text: explainAnswer(answer, c)}
	} else {
		err = explainConnection(err)
	}
	if refused {
		return fmt.Errorf("%w: %w", objstore.ErrRefused, err)
	}
	return err
}

func explainAnswer(answer minio.ErrorResponse, c *client) string {
	text := fmt.Sprintf("it answers %d %.64s: %.200q", answer.StatusCode, url.PathEscape(answer.Code), answer.Message)
	if !isFromS3(answer) {
		text = fmt.Sprintf("it answers %d %s", answer.StatusCode, http.StatusText(answer.StatusCode))
	}
	if answer.StatusCode == 0 {
		text = fmt.Sprintf("it answers %.64s: %.200q", url.PathEscape(answer.Code), answer.Message)
	}
	if cause := causeOf(answer, c); cause != "" {
		return fmt.Sprintf("%s (%s)", cause, text)
	}
	return text
}

func causeOf(answer minio.ErrorResponse, c *client) string {
	if namesOtherRegion(answer, c.region) {
		return fmt.Sprintf("the bucket is in the region %s, not in %s; correct the region", answer.Region, c.region)
	}
	if !isFromS3(answer) && answer.StatusCode >= 300 && answer.StatusCode < 500 {
		return "the answer is not an S3 response; check the endpoint, its scheme and its port, and any proxy"
	}
	switch answer.Code {
	case "NoSuchBucket":
		return "the bucket does not exist; create it, or correct its name"
	case "InvalidAccessKeyId":
		return fmt.Sprintf("the store does not know the access key from %s", c.keys.Origin)
	case "SignatureDoesNotMatch":
		return fmt.Sprintf("the secret key from %s does not belong to its access key", c.keys.Origin)
	case "ExpiredToken", "InvalidToken", "InvalidTokenId", "TokenRefreshRequired":
		return fmt.Sprintf("the session token from %s has expired or is not valid; renew it", c.keys.Origin)
	case "AccessDenied":
		return fmt.Sprintf("access is denied to %s; a broker needs s3:GetObject, s3:PutObject, s3:DeleteObject, s3:ListBucket, "+
			"s3:AbortMultipartUpload and s3:ListBucketMultipartUploads", c.keys)
	case "RequestTimeTooSkewed":
		return "the clock of this machine differs too much from that of the store; set it"
	case "InvalidObjectState":
		return "the object has been moved to an archive; restore it, and remove the lifecycle rule that has moved it"
	case "SlowDown", "SlowDownRead", "SlowDownWrite":
		return "the store asks for fewer requests"
	}
	return ""
}

func explainConnection(err error) error {
	// Drop the URL from the error, because it only repeats the bucket and the key.
	var failed *url.Error
	if errors.As(err, &failed) {
		err = failed.Err
	}
	var certificate *tls.CertificateVerificationError
	var notTLS tls.RecordHeaderError
	switch {
	case errors.As(err, &certificate):
		return fmt.Errorf("the certificate is not trusted; for a private authority, name its PEM file in AWS_CA_BUNDLE: %w", err)
	case errors.As(err, &notTLS) || errors.Is(err, http.ErrSchemeMismatch):
		return fmt.Errorf("the server does not speak TLS; check the scheme and the port of the endpoint: %w", err)
	}
	return err
}
