package credentials

import (
	"cmp"
	"context"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"
)

// instanceTimeout limits each request to the instance metadata service. It is short, because
// outside a cloud the requests get no response.
const instanceTimeout = 2 * time.Second

// roleKeys is the response of the token service (XML), or of the container agent or instance
// metadata service (JSON).
type roleKeys struct {
	Access  string    `json:"AccessKeyId" xml:"AssumeRoleWithWebIdentityResult>Credentials>AccessKeyId"`
	Secret  string    `json:"SecretAccessKey" xml:"AssumeRoleWithWebIdentityResult>Credentials>SecretAccessKey"`
	Token   string    `json:"Token" xml:"AssumeRoleWithWebIdentityResult>Credentials>SessionToken"`
	Expires time.Time `json:"Expiration" xml:"AssumeRoleWithWebIdentityResult>Credentials>Expiration"`
}

func decodeKeys(answer []byte, decode func([]byte, any) error, origin string) (Keys, error) {
	var role roleKeys
	if decode(answer, &role) != nil || role.Access == "" || role.Secret == "" {
		return Keys{}, fmt.Errorf("the answer for %s has no keys", origin)
	}
	return Keys{Access: role.Access, Secret: role.Secret, Token: role.Token, Expires: role.Expires, Origin: origin}, nil
}

// statusError is an HTTP response with a status other than 200.
type statusError struct {
	status int
	detail string
}

func (e *statusError) Error() string {
	return fmt.Sprintf("it answers %d %s%s", e.status, http.StatusText(e.status), e.detail)
}

func (e *statusError) Is(target error) bool {
	return target == ErrUnusable && e.status < 500 && e.status != http.StatusTooManyRequests
}

// ask sends one HTTP request, and returns the response body. It follows no redirect, which could
// leak a token to another host.
func ask(ctx context.Context, transport http.RoundTripper, method, address string, header http.Header, body string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, address, strings.NewReader(body))
	if err != nil {
		return nil, unusable("%w", err)
	}
	request.Header = header
	response, err := transport.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	answer, err := io.ReadAll(io.LimitReader(response.Body, maxTextBytes))
	if err != nil || response.StatusCode == http.StatusOK {
		return answer, err
	}
	failure := &statusError{status: response.StatusCode}
	var reason struct {
		Code    string `xml:"Error>Code"`
		Message string `xml:"Error>Message"`
	}
	if xml.Unmarshal(answer, &reason) == nil && reason.Code != "" {
		failure.detail = fmt.Sprintf(": %.300q", reason.Code+": "+reason.Message)
	}
	return nil, failure
}

func (s *sources) fromWebIdentity(ctx context.Context) (Keys, error) {
	tokenFile := s.env("AWS_WEB_IDENTITY_TOKEN_FILE")
	role := s.env("AWS_ROLE_ARN")
	if tokenFile == "" {
		return Keys{}, notSetUp("AWS_WEB_IDENTITY_TOKEN_FILE is not set")
	}
	if role == "" {
		return Keys{}, unusable("AWS_WEB_IDENTITY_TOKEN_FILE is set, but AWS_ROLE_ARN is not")
	}
	return s.assumeRole(ctx, role, s.env("AWS_ROLE_SESSION_NAME"), tokenFile)
}

// assumeRole calls AssumeRoleWithWebIdentity on AWS STS, to exchange the token in tokenFile for
// temporary credentials of an IAM role.
func (s *sources) assumeRole(ctx context.Context, role, session, tokenFile string) (Keys, error) {
	token, err := readToken(tokenFile)
	if err != nil {
		return Keys{}, err
	}
	form := url.Values{
		"Action":           {"AssumeRoleWithWebIdentity"},
		"Version":          {"2011-06-15"},
		"RoleArn":          {role},
		"RoleSessionName":  {cmp.Or(session, "gregor")},
		"WebIdentityToken": {token},
	}
	header := http.Header{"Content-Type": {"application/x-www-form-urlencoded"}}
	address := s.tokenService()
	answer, err := ask(ctx, s.Remote, http.MethodPost, address, header, form.Encode())
	if err != nil {
		return Keys{}, fmt.Errorf("asking %s for the role %s with the token in %s: %w", address, role, tokenFile, err)
	}
	return decodeKeys(answer, xml.Unmarshal, "the role "+role)
}

func (s *sources) tokenService() string {
	address := cmp.Or(s.env("AWS_ENDPOINT_URL_STS"), s.env("AWS_ENDPOINT_URL"))
	region := cmp.Or(s.env("AWS_REGION"), s.env("AWS_DEFAULT_REGION"), s.Region)
	switch {
	case address != "":
		return address
	case region == "":
		return "https://sts.amazonaws.com/"
	case strings.HasPrefix(region, "cn-"):
		return "https://sts." + region + ".amazonaws.com.cn/"
	}
	return "https://sts." + region + ".amazonaws.com/"
}

// fromContainer fetches credentials from the ECS container agent or the EKS Pod Identity agent.
func (s *sources) fromContainer(ctx context.Context) (Keys, error) {
	address := s.env("AWS_CONTAINER_CREDENTIALS_FULL_URI")
	if path := s.env("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"); path != "" {
		address = "http://169.254.170.2/" + strings.TrimPrefix(path, "/")
	}
	if address == "" {
		return Keys{}, notSetUp("the container has no role")
	}
	if !isContainerAgent(address) {
		return Keys{}, unusable("AWS_CONTAINER_CREDENTIALS_FULL_URI must use https, or name this machine or the agent of ECS or EKS")
	}
	token := s.env("AWS_CONTAINER_AUTHORIZATION_TOKEN")
	if path := s.env("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"); path != "" {
		var err error
		token, err = readToken(path)
		if err != nil {
			return Keys{}, err
		}
	}
	header := http.Header{}
	if token != "" {
		header.Set("Authorization", token)
	}
	answer, err := ask(ctx, s.Local, http.MethodGet, address, header, "")
	if err != nil {
		return Keys{}, fmt.Errorf("asking the agent for the role of the container: %w", err)
	}
	return decodeKeys(answer, json.Unmarshal, "the role of the container")
}

// isContainerAgent reports whether the container's authorization token may be sent to address.
func isContainerAgent(address string) bool {
	parsed, err := url.Parse(address)
	if err != nil {
		return false
	}
	host := parsed.Hostname()
	if parsed.Scheme == "https" || slices.Contains([]string{"localhost", "169.254.170.2", "169.254.170.23", "fd00:ec2::23"}, host) {
		return true
	}
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.IsLoopback()
}

// fromInstance asks the metadata service of EC2.
func (s *sources) fromInstance(ctx context.Context) (Keys, error) {
	if s.Getenv == nil {
		return Keys{}, notSetUp("the role of the instance is not used")
	}
	if strings.EqualFold(s.env("AWS_EC2_METADATA_DISABLED"), "true") || strings.EqualFold(s.property("aws.disableEc2Metadata"), "true") {
		return Keys{}, notSetUp("the role of the instance is turned off (AWS_EC2_METADATA_DISABLED)")
	}
	service := s.metadataService()
	header, err := s.instanceSession(ctx, service)
	if err != nil {
		return Keys{}, s.instanceError(service, err)
	}
	roles := service + "/latest/meta-data/iam/security-credentials/"
	answer, err := s.askInstance(ctx, http.MethodGet, roles, header)
	role, _, _ := strings.Cut(strings.TrimSpace(string(answer)), "\n")
	if hasStatus(err, http.StatusNotFound) || err == nil && role == "" {
		return Keys{}, notSetUp("the instance has no role")
	}
	if err == nil {
		answer, err = s.askInstance(ctx, http.MethodGet, roles+url.PathEscape(role), header)
	}
	if err != nil {
		return Keys{}, s.instanceError(service, err)
	}
	return decodeKeys(answer, json.Unmarshal, fmt.Sprintf("the role %.64q of the instance", role))
}

func (s *sources) askInstance(ctx context.Context, method, address string, header http.Header) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, instanceTimeout)
	defer cancel()
	return ask(ctx, s.Local, method, address, header, "")
}

func (s *sources) metadataService() string {
	if address := s.env("AWS_EC2_METADATA_SERVICE_ENDPOINT"); address != "" {
		return strings.TrimSuffix(address, "/")
	}
	if strings.EqualFold(s.env("AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE"), "IPv6") {
		return "http://[fd00:ec2::254]"
	}
	return "http://169.254.169.254"
}

// instanceSession returns the IMDSv2 token header for requests to the metadata service. It falls
// back to an empty header (IMDSv1) if the service issues no tokens, or if the token response does
// not reach this container.
func (s *sources) instanceSession(ctx context.Context, service string) (http.Header, error) {
	header := http.Header{"X-Aws-Ec2-Metadata-Token-Ttl-Seconds": {"60"}}
	token, err := s.askInstance(ctx, http.MethodPut, service+"/latest/api/token", header)
	if err == nil {
		return http.Header{"X-Aws-Ec2-Metadata-Token": {string(token)}}, nil
	}
	noSessions := errors.Is(err, context.DeadlineExceeded) ||
		hasStatus(err, http.StatusForbidden, http.StatusNotFound, http.StatusMethodNotAllowed)
	if noSessions && !strings.EqualFold(s.env("AWS_EC2_METADATA_V1_DISABLED"), "true") {
		return http.Header{}, nil
	}
	return nil, err
}

// instanceError wraps a failure of EC2's instance metadata service. If the instance role was chosen
// explicitly or has worked before, it reports a real failure. Otherwise it reports that credentials
// are not set up: this machine is probably not an EC2 instance, and the operator has forgotten to
// configure keys.
func (s *sources) instanceError(service string, err error) error {
	err = fmt.Errorf("the metadata service at %s gives no role of an instance: %w", service, err)
	if cmp.Or(s.Source, s.found) == Instance {
		return err
	}
	return notSetUp("%v", err)
}

func hasStatus(err error, statuses ...int) bool {
	var failure *statusError
	return errors.As(err, &failure) && slices.Contains(statuses, failure.status)
}
