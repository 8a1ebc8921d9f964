<superblock uuid="" time="2" transaction="3" flags="0" version="2" data_block_size="128" nr_data_blocks="1000">
  <device dev_id="2" mapped_blocks="13" transaction="1" creation_time="1" snap_time="1">
    <range_mapping origin_begin="0" data_begin="0" length="4" time="0"/>
    <range_mapping origin_begin="4" data_begin="50" length="2" time="1"/>
    <range_mapping origin_begin="6" data_begin="6" length="4" time="0"/>
    <single_mapping origin_block="20" data_block="30" time="0"/>
    <range_mapping origin_begin="60" data_begin="60" length="2" time="1"/>
  </device>
</superblock>
