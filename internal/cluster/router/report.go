package router

// SubjectReport is the subject of the request for the connections, the audit records or the load of a node. The broker
// defines the request and the response. A node that does not know the subject, or that is still starting, responds with no bytes.
const SubjectReport uint8 = 34
