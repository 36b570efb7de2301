// Registers a schema of each type with KafkaJS's registry client, produces a record with it, and decodes that with a new client.
'use strict'

const assert = require('assert')
const { Kafka, Partitioners, logLevel } = require('kafkajs')
const { SchemaRegistry, SchemaType, COMPATIBILITY } = require('@kafkajs/confluent-schema-registry')

const newRegistry = () => new SchemaRegistry({ host: process.env.SCHEMA_REGISTRY_URL })
const avro = (name, ...fields) => ({ type: SchemaType.AVRO, schema: JSON.stringify({ type: 'record', namespace: 'shop', name, fields }) })
const item = { name: 'item', type: 'string' }

async function registerAll (registry) {
  await registry.register(avro('Line', item))
  const order = avro('Order', { name: 'line', type: 'shop.Line' })
  order.references = [{ name: 'shop.Line', subject: 'shop.Line', version: 1 }]
  const protobuf = 'syntax = "proto3"; package shop; message Order { Line line = 1; } message Line { string item = 1; }'
  const json = JSON.stringify({ type: 'object', properties: { line: { type: 'object' } } })
  return {
    avro: await registry.register(order, { subject: 'avro-value' }),
    protobuf: await registry.register({ type: SchemaType.PROTOBUF, schema: protobuf }, { subject: 'protobuf-value' }),
    json: await registry.register({ type: SchemaType.JSON, schema: json }, { subject: 'json-value' })
  }
}

// The client sets the level of a new subject, and later demands that it is still the same.
async function checkLevels (registry) {
  const longer = avro('Line', item, { name: 'count', type: 'int' })
  await assert.rejects(registry.register(longer), /incompatible with an earlier schema/)
  const forward = { subject: 'forward', compatibility: COMPATIBILITY.FORWARD }
  const first = await registry.register(avro('Line', item), forward)
  assert.strictEqual(first.id, await registry.getLatestSchemaId('shop.Line'))
  const second = await registry.register(longer, forward)
  assert.strictEqual(second.id, await newRegistry().getRegistryIdBySchema('forward', longer))
  await assert.rejects(registry.register(longer, { subject: 'forward', compatibility: COMPATIBILITY.FULL }), /FORWARD/)
}

async function main () {
  const kafka = new Kafka({ brokers: [process.env.KAFKA_BOOTSTRAP_SERVERS], logLevel: logLevel.ERROR })
  const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner })
  const registry = newRegistry()
  const registered = await registerAll(registry)
  assert.deepStrictEqual(await registerAll(newRegistry()), registered)
  await checkLevels(registry)
  await producer.connect()
  for (const [topic, { id }] of Object.entries(registered)) {
    const value = await registry.encode(id, { line: { item: 'tea' } })
    assert.strictEqual((await newRegistry().decode(value)).line.item, 'tea')
    await producer.send({ topic, messages: [{ value }] })
  }
  await producer.disconnect()
}

main().catch(error => {
  console.error(error)
  process.exit(1)
})
