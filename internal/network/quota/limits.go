package quota

import "gregor/internal/metadata"

// The names of the quotas.
const (
	ProducerByteRate       = "producer_byte_rate"
	ConsumerByteRate       = "consumer_byte_rate"
	RequestPercentage      = "request_percentage"
	ControllerMutationRate = "controller_mutation_rate"
)

// Client identifies the sender of a request.
type Client struct {
	User string // the principal's name, without a type prefix such as "User:"
	ID   string
}

// Entity is the target of a quota: a user, a client id, or both.
type Entity struct{ User, Client Part }

// Part is the user or the client id of an Entity. The zero value means that the entity does not
// specify this part.
type Part struct {
	Name    string
	Default bool // matches every user or client id that has no quota of its own
}

// Limits maps each entity to its limit for one kind of quota, such as producer_byte_rate.
type Limits map[Entity]float64

// ReadLimits returns all limits that image contains for the named quota.
func ReadLimits(image *metadata.Image, name string) Limits {
	l := Limits{}
	l.Update(metadata.NewImage(""), image, name)
	return l
}

// Update applies the quota changes between two metadata images to l, which must match the older
// image. Its cost is proportional to the difference between the images.
func (l Limits) Update(before, image *metadata.Image, name string) {
	for old, now := range image.QuotasSince(before) {
		if e, _, ok := limitOf(old, name); ok {
			delete(l, e)
		}
		if e, limit, ok := limitOf(now, name); ok {
			l[e] = limit
		}
	}
}

// limitOf returns the entity of q and its limit for the named quota. ok is false if q is nil, lacks
// that quota, or applies to neither a user nor a client id.
func limitOf(q *metadata.Quota, name string) (e Entity, limit float64, ok bool) {
	if q == nil {
		return e, 0, false
	}
	for _, part := range q.Entity {
		p := Part{Default: part.EntityName == nil}
		if part.EntityName != nil {
			p.Name = *part.EntityName
		}
		switch part.EntityType {
		case "user":
			e.User = p
		case "client-id":
			e.Client = p
		}
	}
	limit, ok = q.Values[name]
	return e, limit, ok && e != Entity{}
}

// find returns the quota limit of a client, following Kafka's eight precedence levels. It also
// returns the key under which usage is counted: clients with equal keys share the quota. As in
// Kafka, a client without a client id gets only user quotas.
func (l Limits) find(c Client) (limit float64, shares Client, ok bool) {
	user, id, all := Part{Name: c.User}, Part{Name: c.ID}, Part{Default: true}
	levels := [...]struct {
		entity Entity
		shares Client
	}{
		{Entity{user, id}, c},
		{Entity{user, all}, c},
		{Entity{User: user}, Client{User: c.User}},
		{Entity{all, id}, c},
		{Entity{all, all}, c},
		{Entity{User: all}, Client{User: c.User}},
		{Entity{Client: id}, Client{ID: c.ID}},
		{Entity{Client: all}, Client{ID: c.ID}},
	}
	for i := range levels {
		level := &levels[i]
		if c.ID == "" && (level.entity.Client.Default || level.entity.User == Part{}) {
			continue
		}
		if limit, ok = l[level.entity]; ok {
			return limit, level.shares, true
		}
	}
	return 0, Client{}, false
}
