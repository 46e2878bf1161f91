package proto

// ConnectRequest is the first frame of a connection, without a header. SessionID 0 asks for a new
// session.
type ConnectRequest struct {
	ProtocolVersion int32
	LastZxidSeen    int64
	TimeoutMs       int32
	SessionID       int64
	Password        []byte
	ReadOnly        bool
	// HasReadOnly is set if the request includes the ReadOnly field. Clients before 3.4 omit the
	// field, and do not expect it in the reply.
	HasReadOnly bool
}

// DecodeConnectRequest decodes the first frame that a client sends.
func DecodeConnectRequest(b []byte) (ConnectRequest, error) {
	d := NewDecoder(b)
	r := ConnectRequest{
		ProtocolVersion: d.Int32(), LastZxidSeen: d.Int64(), TimeoutMs: d.Int32(), SessionID: d.Int64(),
		Password: d.Buffer(),
	}
	if d.Err() == nil && d.Left() > 0 {
		r.HasReadOnly, r.ReadOnly = true, d.Bool()
	}
	return r, d.Err()
}

// Append appends the encoded request to b.
func (r *ConnectRequest) Append(b []byte) []byte {
	b = AppendInt64(AppendInt32(b, r.ProtocolVersion), r.LastZxidSeen)
	b = AppendBuffer(AppendInt64(AppendInt32(b, r.TimeoutMs), r.SessionID), r.Password)
	if r.HasReadOnly {
		b = AppendBool(b, r.ReadOnly)
	}
	return b
}

// ConnectResponse is the answer to a ConnectRequest. SessionID 0 means that the session has ended:
// the client must create a new one.
type ConnectResponse struct {
	ProtocolVersion int32
	TimeoutMs       int32
	SessionID       int64
	Password        []byte
	ReadOnly        bool
	HasReadOnly     bool // the encoding includes ReadOnly, which clients before 3.4 do not expect
}

// DecodeConnectResponse decodes the first frame that a server sends.
func DecodeConnectResponse(b []byte) (ConnectResponse, error) {
	d := NewDecoder(b)
	r := ConnectResponse{ProtocolVersion: d.Int32(), TimeoutMs: d.Int32(), SessionID: d.Int64(), Password: d.Buffer()}
	if d.Err() == nil && d.Left() > 0 {
		r.HasReadOnly, r.ReadOnly = true, d.Bool()
	}
	return r, d.Err()
}

// Append appends the encoded response to b.
func (r *ConnectResponse) Append(b []byte) []byte {
	b = AppendInt64(AppendInt32(AppendInt32(b, r.ProtocolVersion), r.TimeoutMs), r.SessionID)
	b = AppendBuffer(b, r.Password)
	if r.HasReadOnly {
		b = AppendBool(b, r.ReadOnly)
	}
	return b
}
